// SPDX-License-Identifier: Apache-2.0
// Sequelize against leat-sql. Usage: node use_sequelize.js PORT
const assert = require("node:assert/strict");
const { DataTypes, Op, Sequelize, UniqueConstraintError } = require("sequelize");

const sequelize = new Sequelize(`mysql://root@127.0.0.1:${process.argv[2]}/db`, { logging: false });

function define(more) {
  const Team = sequelize.define("Team", { name: { type: DataTypes.STRING(40), unique: true } });
  const Player = sequelize.define("Player", { fee: DataTypes.DECIMAL(20, 2), facts: DataTypes.JSON, ...more });
  Team.hasMany(Player, { onDelete: "CASCADE" });
  Player.belongsTo(Team);
  return { Team, Player };
}

async function main() {
  const first = define({});
  await sequelize.sync();
  await first.Team.create({ name: "Reds", Players: [{ fee: "0.10", facts: { foot: "left" } }] },
    { include: first.Player });

  const { Team, Player } = define({ role: { type: DataTypes.ENUM("back", "wing"), defaultValue: "back" } });
  await sequelize.sync({ alter: true });
  const queries = sequelize.getQueryInterface();
  assert.deepEqual(await queries.showAllTables(), ["Players", "Teams"]);
  assert.equal((await queries.describeTable("Players")).role.defaultValue, "back");
  assert.equal((await queries.getForeignKeyReferencesForTable("Players"))[0].referencedTableName, "Teams");
  assert.ok((await queries.showIndex("Teams")).some((index) => index.unique && !index.primary));

  await assert.rejects(Team.create({ name: "REDS" }),
    (error) => error instanceof UniqueConstraintError && error.fields.name === "REDS");
  await sequelize.transaction(async (transaction) => {
    const [team] = await Team.findOrCreate({ where: { name: "Blues" }, transaction });
    await Player.bulkCreate([{ fee: 5, TeamId: team.id }, { fee: 6, TeamId: team.id }], { transaction });
    await Player.increment("fee", { by: 0.2, where: { fee: { [Op.lt]: 1 } }, transaction });
  });
  const player = await Player.findOne({ where: { facts: { foot: "left" } }, include: Team });
  assert.deepEqual([player.fee, player.facts, player.role, player.Team.name],
    ["0.30", { foot: "left" }, "back", "Reds"]);
  await Player.upsert({ id: player.id, role: "wing" });
  await Team.destroy({ where: { name: "Blues" } });
  assert.deepEqual(await Player.findAll({ attributes: ["role"], raw: true }), [{ role: "wing" }]);
  await sequelize.drop();
  console.log("done");
}

main().finally(() => sequelize.close());
