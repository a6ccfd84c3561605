<?php
// The lab's way into WordPress. Like any PHP application, it never syncs a file.
//
//     ?post=N      publishes a post, and asks the worker for its preview
//     ?upload=N    stores an upload, and answers when the file is one second old
//     ?posts       lists the posts
//     ?uploads     lists the uploads that are whole and at least one second old
//
// On the command line it is the worker, which first installs WordPress.
$is_worker = PHP_SAPI === 'cli';
define('WP_INSTALLING', $is_worker);
$_SERVER['HTTP_HOST'] ??= 'blog.test';
require __DIR__ . '/wp-load.php';

const UPLOAD_BYTES = 20000;

function queue(): Redis
{
    $redis = new Redis();
    $redis->connect('queue', 6379, 1);
    return $redis;
}

function refuse(string $why): never
{
    http_response_code(500);
    exit($why);
}

function work(): never
{
    require_once ABSPATH . 'wp-admin/includes/upgrade.php';
    add_filter('pre_wp_mail', '__return_false');
    if (!is_blog_installed())
        wp_install('Gallery', 'admin', 'admin@blog.test', false);
    wp_mkdir_p(WP_CONTENT_DIR . '/previews');
    for ($redis = queue();;)
        if ($job = $redis->blPop(['previews'], 1))
            file_put_contents(WP_CONTENT_DIR . "/previews/$job[1].txt", "Preview of post $job[1]\n");
}

if ($is_worker) {
    work();
} elseif (isset($_GET['post'])) {
    $redis = queue();
    $id = wp_insert_post(['post_title' => (int)$_GET['post'], 'post_status' => 'publish']) ?: refuse('no post');
    $redis->rPush('previews', $id);
    echo 'stored';
} elseif (isset($_GET['upload'])) {
    $stored = wp_upload_bits((int)$_GET['upload'] . '.txt', null, str_pad(microtime(true), UPLOAD_BYTES));
    $stored['error'] === false or refuse($stored['error']);
    sleep(1);
    echo 'stored';
} elseif (isset($_GET['posts'])) {
    $titles = $wpdb->get_col("select post_title from $wpdb->posts where post_title rlike '^[0-9]+$'");
    $wpdb->last_error === '' or refuse($wpdb->last_error);
    echo implode("\n", $titles);
} else {
    foreach (glob(WP_CONTENT_DIR . '/uploads/*/*/*.txt') as $file)
        if (strlen($text = file_get_contents($file)) === UPLOAD_BYTES && (float)$text <= microtime(true) - 1)
            echo basename($file, '.txt'), "\n";
}
