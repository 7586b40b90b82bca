"""Records are sent, shown and found by their schemas, and versions are compared."""
import json

import pytest
from browser import console_url
from kafka_side import write
from playwright.sync_api import expect
from registries import Registry, with_registry

MARKUP = "<img src=x onerror=alert(1)>"
LARGE = 2**53 + 1


@pytest.fixture(scope="module")
def shop(make_shared):
    cluster = with_registry(make_shared, 1)
    cluster.create_topic("sales", replicas=1)
    first = [{"name": "old", "type": "int"}, {"name": "id", "type": "long", "default": LARGE}]
    second = [first[1], {"name": "note", "type": "string", "default": MARKUP}]
    for fields in first, second:
        text = json.dumps({"type": "record", "name": "Sale", "fields": fields})
        Registry(cluster, 1).register("sales-value", text, "AVRO")
    Registry(cluster, 1).register(f"a/{MARKUP}", 'syntax = "proto3"; message M {}', "PROTOBUF")
    return cluster


def test_a_subject_shows_what_a_version_has_changed(tab, shop):
    tab.url = console_url(shop)
    tab.open("schemas")
    tab.row(MARKUP).get_by_role("link").click()
    tab.shows("message M")
    tab.open("subject", name="sales-value")
    expect(tab.main.locator("del")).to_have_text(['{"name": "old", "type": "int"},'])
    expect(tab.main.locator("ins")).to_contain_text(MARKUP)
    tab.shows(str(LARGE))
    assert tab.flaws() == []
    tab.fill({"Version": "1"})
    expect(tab.fact("Id")).to_have_text("1")
    tab.fill({"Compare with": "2"})
    tab.shows("From version 2 to 1: 1 line added, 1 removed.")


def test_json_is_sent_found_and_sent_again_with_its_exact_numbers(tab, shop):
    value = f'{{"id":{LARGE},"note":"{MARKUP}"}}'
    values = tab.messages.locator("> summary > :last-child")
    write(shop, "sales", [b"\0\0\0\1\0unknown"])
    tab.url = console_url(shop)
    tab.open("topic", name="sales", json=f".id == {LARGE}")
    tab.shows("1 message could not be decoded")
    tab.act("Send message", {"Value is": "By schema", "Value": value})
    expect(values).to_have_text([value])
    values.click()
    expect(tab.messages.locator(".literal")).to_have_text(str(LARGE))
    tab.begin("Send again", {"Value is": "By schema"})
    assert tab.flaws() == []
    tab.confirm("Send again")
    expect(values).to_have_text([value, value])
