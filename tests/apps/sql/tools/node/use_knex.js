// SPDX-License-Identifier: Apache-2.0
// Knex and mysql2 against leat-sql. Usage: node use_knex.js PORT
const assert = require("node:assert/strict");
const mysql = require("mysql2/promise");

const connection = { host: "127.0.0.1", port: Number(process.argv[2]), user: "root", database: "db" };
const knex = require("knex")({ client: "mysql2", connection });

const migrations = {
  first: {
    up: (db) => db.schema
      .createTable("users", (table) => {
        table.increments("id");
        table.string("name", 40).notNullable().unique();
        table.timestamps(true, true);
      })
      .createTable("posts", (table) => {
        table.increments("id");
        table.integer("user_id").unsigned().references("users.id").onDelete("CASCADE");
        table.decimal("price", 8, 2).defaultTo(1.5);
      }),
    down: (db) => db.schema.dropTable("posts").dropTable("users"),
  },
  second: {
    up: (db) => db.schema
      .alterTable("users", (table) => table.renameColumn("id", "number"))
      .alterTable("posts", (table) => {
        table.json("tags");
        table.decimal("price", 20, 2).notNullable().alter();
        table.index(["price"]);
      }),
    down: (db) => db.schema.alterTable("posts", (table) => table.dropColumn("tags")),
  },
};
const migrationSource = {
  getMigrations: async () => Object.keys(migrations),
  getMigrationName: (name) => name,
  getMigration: (name) => migrations[name],
};

async function useDriver() {
  const driver = await mysql.createConnection(connection);
  const [[row]] = await driver.execute(
    { sql: "SELECT u.number, u.name, p.id, p.tags FROM users u JOIN posts p ON p.user_id = u.number" +
           " WHERE u.number = ? LIMIT ?", nestTables: true }, [1, 1]);
  assert.deepEqual(row, { u: { number: 1, name: "Ann" }, p: { id: 1, tags: ["a"] } });
  await driver.end();
}

async function main() {
  await knex.migrate.up({ migrationSource });
  assert.deepEqual(await knex("users").insert([{ name: "Ann" }, { name: "Bo" }]), [1]);
  await knex("posts").insert({ user_id: 1 });
  assert.deepEqual(await knex.migrate.latest({ migrationSource }), [2, ["second"]]);
  assert.equal((await knex("users").columnInfo()).name.maxLength, 40);
  assert.ok(await knex.schema.hasColumn("users", "number"));

  await knex.transaction(async (transaction) => {
    await transaction("posts").update({ tags: '["a"]' }).increment("price", 2);
    await transaction("posts").insert({ id: 1, user_id: 2, price: 9 }).onConflict().ignore();
    await transaction("posts").insert({ user_id: 2, price: "123456789012345678.01" });
  });
  await assert.rejects(knex("posts").insert({ user_id: 9, price: 1 }), { errno: 1452 });
  assert.deepEqual(await knex("posts").sum({ total: "price" }), [{ total: "123456789012345681.51" }]);
  await useDriver();
  await knex("users").where({ name: "BO" }).del();
  assert.deepEqual(await knex("posts").pluck("id"), [1]);
  await knex.migrate.rollback({ migrationSource }, true);
  assert.ok(!(await knex.schema.hasTable("users")));
  console.log("done");
}

main().finally(() => knex.destroy());
