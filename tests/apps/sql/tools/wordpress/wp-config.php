<?php
// SPDX-License-Identifier: Apache-2.0
// The configuration of test_sql_wordpress.py's site. It sends no request and no mail.
define('DB_NAME', 'db');
define('DB_USER', 'root');
define('DB_PASSWORD', '');
define('DB_HOST', '127.0.0.1:' . file_get_contents(__DIR__ . '/port'));
define('DB_CHARSET', 'utf8mb4');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
define('AUTOMATIC_UPDATER_DISABLED', true);
$table_prefix = 'wp_';

require_once ABSPATH . 'wp-includes/plugin.php';
add_filter('pre_http_request', fn() => new WP_Error('blocked', 'Requests are off.'));
foreach (['pre_wp_mail', 'notify_moderator', 'notify_post_author'] as $hook) {
    add_filter($hook, fn() => false);
}

// WordPress collects every database error here, also those that it suppresses.
add_action('shutdown', function () {
    foreach ($GLOBALS['EZSQL_ERROR'] ?? [] as $error) {
        file_put_contents(__DIR__ . '/errors', json_encode($error) . "\n", FILE_APPEND);
    }
}, PHP_INT_MAX);

require_once ABSPATH . 'wp-settings.php';
