"""A release reads the groups that today's coordinator has stored, and the other way round."""
from messages import ask
from millrace_cluster import until
from releases import LAST, server


def test_a_share_group_that_awaits_a_topic_keeps_its_member(make_cluster):
    before = {"MILLRACE": server(LAST)}
    cluster = make_cluster(0)
    cluster.run("up", 1, env=before)

    def beat(epoch, **more):
        with cluster.connect(1) as conn:
            answer = ask(conn, "ShareGroupHeartbeat", 1, group_id="workers", member_id="m",
                         member_epoch=epoch, **more)
        return answer["error_code"] == 0 and answer

    def members():
        with cluster.connect(1) as conn:
            group, = ask(conn, "ShareGroupDescribe", 1, group_ids=["workers"])["groups"]
        return [(each["member_id"], each["subscribed_topic_names"]) for each in group["members"]]

    def restart(env):
        cluster.stop(1)
        cluster.start(1, env=env)

    restart({})
    epoch = until(lambda: beat(0, subscribed_topic_names=["jobs"]))["member_epoch"]
    restart(before)
    assert until(members) == [("m", ["jobs"])]
    epoch = beat(epoch, subscribed_topic_names=["jobs", "more"])["member_epoch"]
    restart({})
    assert until(members) == [("m", ["jobs", "more"])]
    assert beat(epoch)
