// SPDX-License-Identifier: Apache-2.0
// redlock over ioredis. See ../README.md.
"use strict";
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");
const Redlock = require("redlock").default;

async function main(journal, name, leaseMs, ...ports) {
    const client = new Redis({ name: "mymaster", sentinels: ports.map((port) => ({ host: "127.0.0.1", port })) });
    const redlock = new Redlock([client], { retryCount: 5, retryDelay: 10, retryJitter: 10 });
    client.on("error", (error) => console.error(error.message));
    for (;;) {
        try {
            const lock = await redlock.acquire(["shared"], Number(leaseMs));
            if (Date.now() < lock.expiration) { // the library leaves this check to its caller
                fs.appendFileSync(journal, `+${name}\n`);
                await sleep(5);
                fs.appendFileSync(journal, `-${name}\n`);
            }
            await lock.release();
        } catch (error) {
            console.error(error.message);
        }
        await sleep(20);
    }
}

main(...process.argv.slice(2));
