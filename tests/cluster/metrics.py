"""Reads a broker's metrics from its HTTP port, as Prometheus does."""
import base64
import re
import urllib.request

from millrace_cluster import METRICS_PASSWORD

LOGIN = {"Authorization": b"Basic " + base64.b64encode(f"metrics:{METRICS_PASSWORD}".encode())}
VALUE = re.compile(r"^(\w+)(?:\{(.*)\})? ([-+.\w]+)$", re.M)
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


def url(cluster, node, path="/metrics"):
    return f"http://{cluster.http_address(node)}{path}"


def scrape(cluster, node, query="", path="/metrics"):
    """(name, labels) -> value"""
    request = urllib.request.Request(url(cluster, node, path + query), headers=LOGIN)
    with urllib.request.urlopen(request, timeout=10) as answer:
        text = answer.read().decode()
    for line in text.splitlines():
        assert line.startswith("#") or VALUE.fullmatch(line), line
    found = VALUE.findall(text)
    values = {(name, frozenset(LABEL.findall(labels))): float(value)
              for name, labels, value in found}
    assert len(values) == len(found), "a series comes twice"
    return values


def value(found, name, **labels):
    return found.get((name, frozenset(labels.items())))
