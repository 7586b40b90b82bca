"""Features that are off on both sides: delegation tokens, SASL, changes of voters, …"""
import uuid

from cases_admin import versions
from messages import gen

STRANGE = uuid.UUID(int=7)


@versions("SaslHandshake")
def sasl_handshake(side, version):
    for mechanism in ("PLAIN", "", "SCRAM-SHA-256"):
        yield side.call(1, "SaslHandshake", version, mechanism=mechanism)


@versions("SaslAuthenticate")
def sasl_authenticate(side, version):
    for data in (b"", b"\0user\0secret"):
        yield side.call(1, "SaslAuthenticate", version, auth_bytes=data)


@versions("CreateDelegationToken")
def create_delegation_token(side, version):
    owner = {} if version < 3 else {"owner_principal_type": "User", "owner_principal_name": "x"}
    renewers = [{"principal_type": "User", "principal_name": "x"}]
    yield side.call(1, "CreateDelegationToken", version)
    yield side.call(1, "CreateDelegationToken", version, renewers=renewers, **owner)
    yield side.call(1, "CreateDelegationToken", version, max_lifetime_ms=-5, renewers=[
        {"principal_type": "Nobody", "principal_name": ""}])


@versions("RenewDelegationToken")
def renew_delegation_token(side, version):
    yield side.call(1, "RenewDelegationToken", version, hmac=b"abc", renew_period_ms=1000)
    yield side.call(1, "RenewDelegationToken", version, hmac=b"", renew_period_ms=-5)


@versions("ExpireDelegationToken")
def expire_delegation_token(side, version):
    yield side.call(1, "ExpireDelegationToken", version, hmac=b"abc", expiry_time_period_ms=1000)


@versions("DescribeDelegationToken")
def describe_delegation_token(side, version):
    owner = {"principal_type": "User", "principal_name": "x"}
    for owners in (None, [], [owner, owner]):
        yield side.call(1, "DescribeDelegationToken", version, owners=owners)


@versions("AlterUserScramCredentials")
def alter_user_scram_credentials(side, version):
    def alter(*users, deleted=()):
        answer = side.call(1, "AlterUserScramCredentials", version, upsertions=[
            {"name": name, "mechanism": mechanism, "iterations": iterations, "salt": b"ab",
             "salted_password": b"abc"} for name, mechanism, iterations in users],
            deletions=[{"name": name, "mechanism": mechanism} for name, mechanism in deleted])
        answer["results"].sort(key=lambda result: result["user"])
        return answer

    yield alter()
    yield alter(deleted=[("nobody", 1)])
    yield alter(deleted=[("nobody", 1), ("", 1), ("b", 7)])
    yield alter(("", 1, 4096), ("c", 0, 4096), ("d", 1, 1), ("e", 2, 10**7))


@versions("AddRaftVoter")
def add_raft_voter(side, version):
    def add(cluster_id=None, voter=9, listener="CONTROLLER", folder=STRANGE):
        return side.call(1, "AddRaftVoter", version, cluster_id=cluster_id, voter_id=voter,
                         timeout_ms=1000, voter_directory_id=folder,
                         listeners=[{"name": listener, "host": "localhost", "port": 99}])

    yield add("another")
    yield add()
    yield add(voter=-9)
    yield add(voter=1)
    yield add(listener="ELSEWHERE")
    yield add(folder=uuid.UUID(int=0))


@versions("RemoveRaftVoter")
def remove_raft_voter(side, version):
    for cluster_id, voter, folder in (("another", 9, 7), (None, 9, 7), (None, -9, 7), (None, 9, 0)):
        yield side.call(1, "RemoveRaftVoter", version, cluster_id=cluster_id, voter_id=voter,
                        voter_directory_id=uuid.UUID(int=folder))


@versions("UnregisterController")
def unregister_controller(side, version):
    yield side.call(1, "UnregisterController", version, controller_id=-1)
    yield side.call(1, "UnregisterController", version, controller_id=44)


def _share_group_state(name):
    def ask(side, version):
        topics = [{"topic_id": STRANGE, "partitions": [{"partition": 0}, {"partition": 3}]}]
        for group in ("g", ""):
            answer = side.call(1, name, version, group_id=group, topics=topics)
            for part in (p for result in answer["results"] for p in result["partitions"]):
                # In Kafka the code differs on the group's coordinator. Millrace has no such
                # coordinator.
                part["error_code"] = part["error_code"] != 0
            yield answer
    ask.__name__ = gen.snake_case(name)
    ask.__module__ = __name__
    return versions(name)(ask)


initialize_share_group_state = _share_group_state("InitializeShareGroupState")
read_share_group_state = _share_group_state("ReadShareGroupState")
write_share_group_state = _share_group_state("WriteShareGroupState")
delete_share_group_state = _share_group_state("DeleteShareGroupState")
read_share_group_state_summary = _share_group_state("ReadShareGroupStateSummary")
