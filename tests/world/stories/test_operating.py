"""Sequences of the operator's steps (../operating) that seeds would draw only rarely."""
import pytest

from nodes import Programs
from operating.plan import written
from operating.play import Play

STEPS = {
    "half_a_topic_does_not_pass_for_a_topic":
        "create:orders:plain save:calm restore-topic:orders:orders:interrupted",
    "a_damaged_backup_spoils_no_later_one":
        "create:orders:plain save:calm damage-backup:record save:calm",
    "a_backup_and_a_restore_go_on_after_full_disks":
        "create:orders:tiered save:full restore-saved:1:rotten:full",
    "an_undelete_names_its_new_readers":
        "create:orders:plain delete-by-mistake:orders create:orders:plain acl:alice acl:bob "
        "undelete:orders",
    "a_failback_names_an_older_topic_and_deleted_records":
        "create:orders:plain create:mails:plain mirror:1 fail-over:behind delete:orders "
        "create:orders:plain empty:mails fail-back",
    "a_site_fails_back_after_both_were_restored":
        "create:orders:plain save:calm mirror:1 restore-saved:1:exact:calm save:calm fail-back "
        "restore-saved:1:exact:calm fail-back",
}


def played(steps, request):
    binary = request.config.option.binary
    play = Play(written(1, 1, steps), Programs(binary, binary, {}, lambda host, pid: None))
    play.run()
    story = "\n".join(play.story.lines)
    assert not play.story.findings, story
    return story


@pytest.mark.parametrize("claim", STEPS)
def test_that(claim, request):
    played(STEPS[claim], request)


def test_a_backup_is_not_joined_with_records_that_were_compacted_since(request):
    story = played("create:mails:tiered-compacted save:calm write:mails rest rest rest "
                   "restore-saved:1:newest:calm", request)
    assert "mails-0 gives up the offsets" in story and "were compacted" in story
