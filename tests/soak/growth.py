# SPDX-License-Identifier: Apache-2.0
"""Time series of resources: whether one keeps growing, and their table and charts."""
import csv
import statistics
from dataclasses import dataclass, field
from typing import TypeVar

JUDGED_SECONDS_MIN = 1200       # a shorter run is mostly warm-up
STEP_SHARE_MIN = 0.02
COLOURS = ("#0b7a75", "#c8553d", "#5b6abf")
WIDTH, HEIGHT, MARGIN = 900, 130, 60

Points = list[tuple[float, float]]      # seconds since the start, value
T = TypeVar("T")


@dataclass
class Chart:
    title: str
    noise: float        # a rise of at most this much is no growth
    series: dict[str, Points] = field(default_factory=dict)

    def add(self, name: str, seconds: float, value: float) -> None:
        self.series.setdefault(name, []).append((seconds, value))


def quarters(points: list[tuple[float, T]]) -> list[list[T]]:
    """The values of the last three quarters of the run. The first quarter is warm-up."""
    end = points[-1][0] if points else 0
    return [[value for at, value in points if end * i / 4 < at <= end * (i + 1) / 4] for i in (1, 2, 3)]


def growth(points: Points, noise: float) -> list[float] | None:
    """The medians of the last three quarters of the run, if each is clearly above the one before.
    Medians ignore the peaks of faults, and a single step, such as a buffer that has doubled, is no growth."""
    parts = quarters(points)
    if not all(parts):
        return None
    medians = [statistics.median_low(part) for part in parts]
    return medians if all(b - a > max(noise, a * STEP_SHARE_MIN) for a, b in zip(medians, medians[1:])) else None


def findings(charts: list[Chart]) -> list[str]:
    return [f"{chart.title} of {name} keeps growing: {', '.join(f'{m:.1f}' for m in medians)}"
            for chart in charts for name, points in chart.series.items() if (medians := growth(points, chart.noise))]


def write_table(path: str, charts: list[Chart]) -> None:
    with open(path, "w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows([("metric", "series", "seconds", "value"), *(
            (chart.title, name, round(at, 1), round(value, 3)) for chart in charts for name, points in chart.series.items() for at, value in points)])


def _drawn(chart: Chart, seconds: float, faults: list[float]) -> str:
    top = max((value for points in chart.series.values() for _, value in points), default=0) or 1
    parts = [f'<text y="-8" font-weight="600">{chart.title}</text><rect width="{WIDTH}" height="{HEIGHT}" fill="none" stroke="#888"/>',
             f'<g text-anchor="end"><text x="-6" y="10">{top:.4g}</text><text x="-6" y="{HEIGHT}">0</text>',
             f'<text x="{WIDTH}" y="{HEIGHT + 16}">{seconds / 60:.0f} min; dashed lines mark faults</text></g>']
    parts += [f'<path d="M{at / seconds * WIDTH:.1f} 0v{HEIGHT}" stroke="#bbb" stroke-dasharray="3"/>' for at in faults]
    for i, ((name, points), colour) in enumerate(zip(sorted(chart.series.items()), COLOURS)):
        line = " ".join(f"{at / seconds * WIDTH:.1f},{HEIGHT - value / top * HEIGHT:.1f}" for at, value in points)
        parts.append(f'<polyline points="{line}" fill="none" stroke="{colour}"/><text x="{300 + 100 * i}" y="-8" fill="{colour}">{name}</text>')
    return "".join(parts)


def write_charts(path: str, charts: list[Chart], seconds: float, faults: list[float]) -> None:
    pitch = HEIGHT + MARGIN
    with open(path, "w", encoding="utf-8") as file:
        file.write(f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH + 2 * MARGIN}" height="{pitch * len(charts)}" '
                   'font-family="sans-serif" font-size="13"><rect width="100%" height="100%" fill="#fff"/>\n')
        for i, chart in enumerate(charts):
            file.write(f'<g transform="translate({MARGIN} {pitch * i + MARGIN // 2})">{_drawn(chart, seconds, faults)}</g>\n')
        file.write("</svg>\n")
