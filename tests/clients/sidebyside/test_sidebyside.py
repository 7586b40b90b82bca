"""Sends the same requests to both sides. The answers must be equal, except where intended."""
import inspect
import itertools

import cases_admin
import cases_codecs
import cases_consumer_groups
import cases_groups
import cases_off
import cases_records
import cases_settings
import cases_share_groups
import cases_steps
import cases_streams_groups
import cases_topics
import cases_txns
import cases_wrong
from compare import differences, normal
from intended import intended
from messages import APIS
from recorded import plain

MODULES = (cases_admin, cases_codecs, cases_consumer_groups, cases_groups, cases_off, cases_records,
           cases_settings, cases_share_groups, cases_steps, cases_streams_groups, cases_topics,
           cases_txns, cases_wrong)
CASES = [case for module in MODULES
         for _, case in inspect.getmembers(module, inspect.isfunction)
         if hasattr(case, "api") and case.__module__ == module.__name__]
ENDED = "no answer"
# The ACL and quota APIs are covered by cases of other APIs. Kafka has no telemetry without a
# plugin, so tests/cluster/limits/test_telemetry.py covers that.
WITH_OTHERS = {"CreateAcls", "DeleteAcls", "DescribeClientQuotas", "GetTelemetrySubscriptions",
               "PushTelemetry"}


def versions(case, every):
    """Returns all versions, or only the oldest, newest, last classic and first flexible one."""
    api = APIS[case.api]
    first, last = api.versions
    last -= api.unstable
    if getattr(case, "newest", False):
        return [last]
    few = {first, last, api.flexible_from - 1, api.flexible_from}
    return [v for v in range(first, last + 1) if every or v in few]


def pytest_generate_tests(metafunc):
    if "case" not in metafunc.fixturenames:
        return
    every = metafunc.config.getoption("--every-version")
    metafunc.parametrize("case,version", [(c, v) for c in CASES for v in versions(c, every)],
                         ids=lambda value: getattr(value, "__name__", value))


def answers(side, case, version):
    """Runs a case, and returns its answers in the recorded form."""
    side.begin(case.__name__, version)
    return [plain(normal(answer)) for answer in case(side, version)]


def unlike(name, ours, theirs):
    """Returns the unintended differences."""
    lines = [f"{name} step {step}: {line}"
             for step, pair in enumerate(itertools.zip_longest(ours, theirs, fillvalue=ENDED))
             for line in differences(*pair)]
    return [line for line in lines if not intended(line)]


def test_same_as_kafka(ours, kafka, case, version):
    wanted = kafka(case, version)
    found = unlike(case.__name__, answers(ours, case, version), wanted)
    assert not found, f"version {version}\n" + "\n".join(found)


def test_every_api_has_a_case():
    assert not {api.name for api in APIS.values() if api.key < 20000} - WITH_OTHERS \
        - {case.api for case in CASES}
