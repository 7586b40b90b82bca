"""Draws the results of `scale`: a row of panels for each thing that grows."""
import math

Points = list[tuple[int, float]]
Panels = dict[tuple[str, str], Points]  # by title and name of the horizontal axis

WIDTH, HEIGHT = 300, 190  # of a panel
LEFT, RIGHT, TOP, BOTTOM = 45, 265, 60, 140  # bounds of the points in a panel
COLOR = "#0b6bcb"


def panel(title: str, axis: str, points: Points) -> list[str]:
    """Sizes are on a logarithmic scale. Values begin at zero."""
    first, last = points[0][0], points[-1][0]
    most = max(value for _, value in points) or 1
    places = [(round(LEFT + (RIGHT - LEFT) * math.log(size / first, last / first)),
               round(BOTTOM - (BOTTOM - TOP) * value / most)) for size, value in points]
    line = " ".join(f"{x},{y}" for x, y in places)
    out = [f'<text x="{WIDTH // 2}" y="26" font-weight="bold">{title}</text>',
           f'<text x="{WIDTH // 2}" y="{BOTTOM + 34}">{axis}</text>',
           f'<text x="{LEFT - 28}" y="{BOTTOM + 4}">0</text>',
           f'<path d="M{LEFT - 20} {TOP - 15}V{BOTTOM}H{RIGHT + 20}" fill="none" stroke="#999"/>',
           f'<polyline points="{line}" fill="none" stroke="{COLOR}" stroke-width="2"/>']
    for (x, y), (size, value) in zip(places, points):
        out += [f'<circle cx="{x}" cy="{y}" r="3" fill="{COLOR}"/>',
                f'<text x="{x}" y="{y - 9}" fill="{COLOR}">{float(f"{value:.2g}"):g}</text>',
                f'<text x="{x}" y="{BOTTOM + 16}">{size:,}</text>']
    return out


def svg(panels: Panels) -> str:
    axes = list(dict.fromkeys(axis for _, axis in panels))
    out = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{3 * WIDTH}" '
           f'height="{len(axes) * HEIGHT}"',
           ' font-family="sans-serif" font-size="12" text-anchor="middle" fill="#222">',
           "<title>The cost of three Millrace nodes together, by size</title>",
           '<rect width="100%" height="100%" fill="#fff"/>']
    for row, axis in enumerate(axes):
        for column, title in enumerate(title for title, its in panels if its == axis):
            out += [f'<g transform="translate({column * WIDTH} {row * HEIGHT})">',
                    *panel(title, axis, panels[title, axis]), "</g>"]
    return "\n".join([*out, "</svg>", ""])
