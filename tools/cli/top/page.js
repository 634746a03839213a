// SPDX-License-Identifier: Apache-2.0
// Draws the snapshots of leat top. Text enters the page only as text nodes, never as markup.
"use strict";

const ROWS_SHOWN = 200;
const TIMEOUT_MS = 10000;
const UNKNOWN = "\u2013";

function scaled(value, units) {
  const [factor, unit] = units.find(([least]) => value >= least) || units[units.length - 1];
  const amount = value / factor;
  return `${amount.toFixed(factor > 1 && amount < 100 ? 1 : 0)} ${unit}`;
}

const count = (value) => value.toLocaleString("en-US", { maximumFractionDigits: value < 1 ? 1 : 0 });
const bytes = (value) => scaled(value, [[2 ** 40, "TiB"], [2 ** 30, "GiB"], [2 ** 20, "MiB"], [2 ** 10, "KiB"], [1, "B"]]);
const time = (value) => scaled(value, [[60e9, "min"], [1e9, "s"], [1e6, "ms"], [1e3, "\u00b5s"], [1, "ns"]]);
const percent = (value) => `${value.toFixed(1)}%`;
const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

const CHARTS = [
  ["records_per_second", "Records per second", count],
  ["bytes_per_second", "Bytes per second", bytes],
  ["commit_ns", "Commit time, slowest log", time],
  ["reader_lag_records", "Largest reader lag, records", count],
];

function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

function shape(tag, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

function fill(id, children) {
  document.getElementById(id).replaceChildren(...children);
}

function figure(object, name, format) {
  if (object[name] === null) return UNKNOWN;
  return format(object[name]) + ((object.partial || []).includes(name) ? "*" : "");
}

// The axis starts at zero. An unknown value leaves a gap.
function chart(values) {
  const peak = Math.max(...values) || 1;
  const runs = [];
  values.forEach((value, x) => {
    if (value === null) return;
    if (x === 0 || values[x - 1] === null) runs.push([]);
    runs[runs.length - 1].push([x, (97 - 90 * value / peak).toFixed(1)]);
  });
  const line = (run) => `M${run.join("L")}h0`;
  return shape("svg", { viewBox: `0 0 ${values.length - 1} 100`, preserveAspectRatio: "none", "aria-hidden": "true" },
    shape("path", { class: "area", d: runs.map((run) => `${line(run)}V100H${run[0][0]}Z`).join("") }),
    shape("path", { class: "curve", d: runs.map(line).join("") }));
}

function card(snapshot, [name, title, format]) {
  const values = snapshot.history[name];
  const peak = Math.max(...values);
  return element("figure", "", element("figcaption", "", title), element("small", "", peak > 0 ? `peak ${format(peak)}` : ""),
    element("strong", "", figure(snapshot.total, name, format)), chart(values));
}

function badge(state) {
  const neutral = ["stopped", "unknown", "joining", "leaving", "drained", "client"];
  const tone = state === "ok" || state === "up" ? "good" : neutral.includes(state) ? "" : "bad";
  return element("span", `badge ${tone}`, state);
}

function tableRow(texts, numbers) {
  return element("tr", "", ...texts.map((text) => element("td", "", text)),
    ...numbers.map((text) => element("td", text === UNKNOWN ? "number faint" : "number", text)));
}

function logRow(row) {
  const kind = row.kind === "topic" ? `topic, ${plural(row.partitions, "partition")}` : row.kind;
  return tableRow(
    [row.name, element("span", "faint", kind), badge(row.state), row.leaders.join(", ") || UNKNOWN,
      row.history ? chart(row.history) : ""],
    [figure(row, "records_per_second", count), figure(row, "bytes_per_second", bytes), figure(row, "commit_ns", time),
      figure(row, "replica_lag_bytes", bytes),
      row.kind === "service" ? figure(row, "service_lag_ns", time) : figure(row, "reader_lag_records", count)]);
}

function serviceRow(service) {
  const busy = figure(service, "busy_percent", percent);
  return tableRow([service.name], [
    ...["commands_per_second", "rejections_per_second"].map((name) => figure(service, name, count)),
    ...["latency_p50_ns", "latency_p99_ns", "latency_max_ns", "handler_ns"].map((name) => figure(service, name, time)),
    service.saturated ? element("span", "badge bad", busy) : busy]);
}

function nodeRow(node, ownId) {
  return tableRow(
    [node.id === ownId ? `${node.id} (this node)` : `${node.id}`, badge(node.state), node.address, node.rack],
    [count(node.replicas), count(node.leaders), figure(node, "disk_free_bytes", bytes),
      figure(node, "round_trip_ns", time), node.relay ? `via ${node.relay}` : figure(node, "loss_percent", percent)]);
}

function drawRows(snapshot) {
  const wanted = document.getElementById("filter").value.toLowerCase();
  const isWanted = (row) => row.name.toLowerCase().includes(wanted);
  const rows = snapshot.rows.filter(isWanted);
  const services = snapshot.services.filter(isWanted);
  document.getElementById("speed").hidden = services.length === 0;
  fill("services", services.slice(0, ROWS_SHOWN).map(serviceRow));
  fill("rows", rows.slice(0, ROWS_SHOWN).map(logRow));
  fill("shown", [rows.length > ROWS_SHOWN ? `the busiest ${ROWS_SHOWN} of ${count(rows.length)}` : ""]);
}

function draw(snapshot) {
  const problems = snapshot.error ? [{ problem: "no answer", text: snapshot.error }] : snapshot.problems;
  const verdict = snapshot.error ? "reconnecting" : problems.length ? plural(problems.length, "problem") : "healthy";
  document.title = `leat top: ${verdict}`;
  document.getElementById("verdict").className = `badge ${problems.length ? "bad" : "good"}`;
  document.getElementById("figures").hidden = Boolean(snapshot.error);
  fill("verdict", [verdict]);
  fill("problems", problems.map(({ problem, text }) => element("li", "", element("b", "", problem), " ", text)));
  if (snapshot.error) return;
  const standby = snapshot.standby ? `; standby site: ${snapshot.standby.text}` : "";
  fill("source", [`${plural(snapshot.nodes.length, "node")} and ${plural(snapshot.logs, "log")}, seen from node ${snapshot.node}${standby}`]);
  fill("charts", CHARTS.map((each) => card(snapshot, each)));
  fill("nodes", snapshot.nodes.map((node) => nodeRow(node, snapshot.node)));
  drawRows(snapshot);
}

async function load() {
  try {
    const response = await fetch("snapshot.json", { signal: AbortSignal.timeout(TIMEOUT_MS) });
    return await response.json();
  } catch (error) {
    return { error: `leat top does not answer: ${error.message}`, interval_ns: 1e9 };
  }
}

async function refresh() {
  const snapshot = await load();
  setTimeout(refresh, Math.min(snapshot.interval_ns / 1e6, TIMEOUT_MS));
  document.getElementById("filter").oninput = () => draw(snapshot);
  draw(snapshot);
}

refresh();
