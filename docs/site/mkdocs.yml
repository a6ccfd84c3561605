# The manual as a static site: ./dev docs
# MkDocs refuses this file directly in docs/.
site_name: Shoal
docs_dir: ..
site_dir: ../../build/docs
strict: true
use_directory_urls: false # links also work without a web server; the search needs one
hooks: [hooks.py]
extra_css: [site/tables.css]
theme:
  name: material
  font: false # nothing is loaded from the network
markdown_extensions:
  - toc: { permalink: true }
