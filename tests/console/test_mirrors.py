"""The page of mirrors, while one node copies another."""
from browser import console_url
from kafka_side import write
from manual import run
from playwright.sync_api import expect


def test_a_mirror_shows_its_lag_its_problems_and_its_promotion(tab, make_cluster):
    def millrace(words):
        return run(f"millrace mirror {words} -b {here.bootstrap()}", here, 1)

    source, here = make_cluster(1), make_cluster(1)
    for topic in "moved", "gone":
        source.create_topic(topic, replicas=1)
    write(source, "moved", [b"record"] * 5)
    millrace(f"create old --source {source.bootstrap()}")
    tab.url = console_url(here)
    tab.open("mirrors")
    expect(tab.fact("Source")).to_have_text(source.bootstrap())
    expect(tab.fact("Topics")).to_have_text("2")
    topics = tab.main.get_by_role("group", name="Topics of old")
    moved = topics.locator("tr", has_text="moved").get_by_role("cell")
    expect(moved).to_contain_text(["following", "1", "0"])
    assert tab.flaws() == []

    millrace("promote old moved --yes")
    run(f"millrace topic delete gone --yes -b {source.bootstrap()}", source, 1)
    tab.shows("Topic gone is stopped")
    expect(moved).to_contain_text(["promoted"])
    tab.shows("topic moved got promoted")
    assert tab.flaws() == []
