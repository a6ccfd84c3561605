<?php
define('DB_HOST', 'db');
define('DB_NAME', 'blog');
define('DB_USER', 'blog');
define('DB_PASSWORD', 'blog');
define('WP_CONTENT_DIR', '/data');
define('WP_HOME', 'https://blog.test');
define('WP_SITEURL', 'https://blog.test');
// The lab has no internet.
define('DISABLE_WP_CRON', true);
define('WP_HTTP_BLOCK_EXTERNAL', true);
