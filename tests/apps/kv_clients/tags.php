<?php
// SPDX-License-Identifier: Apache-2.0
// Usage: php tags.php PORT PORT PORT. Writes, flushes and reads through different gateways.
declare(strict_types=1);

use Illuminate\Cache\{RedisStore, Repository};
use Illuminate\Redis\RedisManager;

require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';

function cache_at(string $port): Repository
{
    $servers = ['default' => ['host' => '127.0.0.1', 'port' => (int) $port]];
    return new Repository(new RedisStore(new RedisManager(null, 'phpredis', $servers)));
}

function expect(mixed $got, mixed $wanted): void
{
    if ($got !== $wanted) {
        throw new RuntimeException('got ' . json_encode($got) . ', expected ' . json_encode($wanted));
    }
}

[$writer, $flusher, $reader] = array_map('cache_at', array_slice($argv, 1));
$stored = fn (): int => count($reader->getStore()->connection()->keys('*:price*'));
$writer->put('motto', 'untagged', 3600);
$writer->tags(['shop', 'stock'])->forever('bolts', 'many');
foreach (range(1, 1200) as $item) { // more than one page of the flush's scan
    $writer->tags(['shop', 'offers'])->put("price$item", "$item cents", 3600);
}
expect([$reader->tags(['shop', 'offers'])->get('price7'), $stored()], ['7 cents', 1200]);
$flusher->tags(['offers'])->flush();
expect([$reader->tags(['shop', 'offers'])->get('price7'), $stored()], [null, 0]);
expect($reader->tags(['shop', 'stock'])->get('bolts'), 'many');
$flusher->tags(['shop'])->flush();
expect([$reader->tags(['shop', 'stock'])->get('bolts'), $flusher->get('motto')], [null, 'untagged']);
