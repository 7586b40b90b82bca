"""Plants a fault that needs two earlier steps, and lets the operator shorten the way to it."""
import argparse

from play import given, play, shorten
from sites import expect
from steps import step, when


@step("planted", when(lambda w: w.promises.quotas))
def trap(w):
    expect(w.site.ask("acl", "list"), "other", "this is not the fault that is looked for")
    expect(False, "planted", "there are a quota and an ACL")


def main():
    options = argparse.Namespace(meet=[], keep=False, verbose=False, shorten=10)
    long = "begin:1 user:bob acl:alice user:bob quota:bob trap user:alice"
    short = shorten(play(given(long.split()), options), options)
    assert short.finding.kind == "planted", short
    assert short.steps == ["begin:1", "acl:alice", "quota:bob", "trap"], short


if __name__ == "__main__":
    main()
