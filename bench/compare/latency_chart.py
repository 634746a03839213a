#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Draws durable latency against offered load as an SVG, from the JSON of bench/compare.sh --set paired."""
import argparse
import json
import math
import xml.etree.ElementTree as xml
from typing import Any

from pairs import Row

WIDTH, HEIGHT, LEFT, TOP, BOTTOM, PANEL, GAP, INSET = 860, 426, 66, 96, 326, 246, 18, 18
FIGURES = "p50", "p99", "p99.9"
COLOURS = "#1b6ca8", "#c8601a"
INK, GREY = "#222", "#666"


def add(root: xml.Element, tag: str, **attributes: object) -> xml.Element:
    return xml.SubElement(root, tag, {name.replace("_", "-"): f"{value:.1f}" if isinstance(value, float) else str(value)
                                      for name, value in attributes.items()})


def text(root: xml.Element, x: float, y: float, words: str, fill: str = GREY, **style: object) -> None:
    add(root, "text", x=x, y=y, fill=fill, **style).text = words


def marker(root: xml.Element, side: int, x: float, y: float) -> None:
    if side == 0:
        add(root, "circle", cx=x, cy=y, r=4, fill=COLOURS[side])
    else:
        add(root, "rect", x=x - 3.5, y=y - 3.5, width=7, height=7, fill=COLOURS[side])


def share(value: float, low: float, high: float) -> float:
    """Of a logarithmic axis."""
    return math.log(value / low) / math.log(high / low) if high > low else .5


def ticks_us(rows: list[Row]) -> list[float]:
    """Of the series 1, 3, 10, 30, those that enclose all drawn latencies."""
    values = [side["medians"][figure] for row in rows for side in row["sides"] if not side["saturated"]
              for figure in FIGURES] or [1000]
    series = [digit * 10.0 ** power for power in range(-2, 10) for digit in (1, 3)]
    return [tick for below, tick, above in zip(series, series[1:], series[2:])
            if above > min(values) and below <= max(values)]


def panel(root: xml.Element, left: int, figure: str, rows: list[Row]) -> None:
    ticks = ticks_us(rows)
    xs = [left + INSET + (PANEL - 2 * INSET) * share(row["offered"], rows[0]["offered"], rows[-1]["offered"])
          for row in rows]

    def y_of(latency_us: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * share(latency_us, ticks[0], ticks[-1])

    text(root, left + PANEL / 2, TOP - 14, figure, INK, text_anchor="middle", font_size=14, font_weight="bold")
    for tick in ticks:
        add(root, "line", x1=left, x2=left + PANEL, y1=y_of(tick), y2=y_of(tick), stroke="#e0e0e0")
        if left == LEFT:
            text(root, left - 8, y_of(tick) + 4, f"{tick / 1000:g} ms", text_anchor="end")
    for x, row in zip(xs, rows):
        text(root, x, BOTTOM + 18, f"{row['offered'] / 1000:g}k", text_anchor="middle")
    for side, colour in enumerate(COLOURS):
        points = [(x, y_of(row["sides"][side]["medians"][figure])) for x, row in zip(xs, rows)
                  if not row["sides"][side]["saturated"]]
        add(root, "polyline", points=" ".join(f"{x:.1f},{y:.1f}" for x, y in points), fill="none", stroke=colour,
            stroke_width=2)
        for x, y in points:
            marker(root, side, x, y)


def draw(path: str, run: dict[str, Any]) -> None:
    rows = sorted((row for row in run["rows"] if row["offered"] and row["level"] == "durable"),
                  key=lambda row: int(row["offered"]))
    if not rows:
        raise ValueError("the chart needs a durable row at a fixed rate, such as durable-100k")
    root = xml.Element("svg", {"xmlns": "http://www.w3.org/2000/svg", "font-family": "sans-serif", "font-size": "12",
                               "width": str(WIDTH), "height": str(HEIGHT), "viewBox": f"0 0 {WIDTH} {HEIGHT}"})
    add(root, "title").text = title = "Durable append latency against offered load"
    add(root, "rect", width=WIDTH, height=HEIGHT, fill="#fff")
    text(root, 16, 28, title, INK, font_size=17, font_weight="bold")
    text(root, 16, 49, f"{rows[0]['size']} B records, RAM disks, loopback UDP. Three nodes and the client share "
         f"{run['host']['cores']} cores. Medians of {run['pairs']} alternating windows.")
    notes = ["Lower is better. Both axes are logarithmic."]
    for side, name in enumerate(("Leat", "Aeron Cluster")):
        marker(root, side, WIDTH - 200 + 70 * side, 23)
        text(root, WIDTH - 190 + 70 * side, 28, name, COLOURS[side], font_size=14)
        if missed := [f"{row['offered'] / 1000:g}k" for row in rows if row["sides"][side]["saturated"]]:
            notes.append(f"{name} does not sustain {', '.join(missed)}.")
    for i, figure in enumerate(FIGURES):
        panel(root, LEFT + i * (PANEL + GAP), figure, rows)
    text(root, LEFT + 1.5 * PANEL + GAP, BOTTOM + 40, "offered appends per second", INK, text_anchor="middle")
    text(root, 16, HEIGHT - 32, " ".join(notes))
    text(root, 16, HEIGHT - 14, "Aeron's threads poll. Where they queue for cores, that inflates its latency.")
    xml.indent(root)
    xml.ElementTree(root).write(path, encoding="utf-8", xml_declaration=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("json", type=argparse.FileType(encoding="utf-8"))
    parser.add_argument("svg")
    options = parser.parse_args()
    try:
        draw(options.svg, json.load(options.json))
    except (KeyError, TypeError, json.JSONDecodeError):
        parser.error(f"{options.json.name}: expected the --json file of bench/compare.sh --set paired")
    except (OSError, ValueError) as error:
        parser.error(str(error))


if __name__ == "__main__":
    main()
