"""The rule `count` of ../sites lets no vague sentence pass."""
from sites import rules

HAS = "- Topic t has {} offsets that the other cluster never got.\n"
TOTAL = "- In all, {} offsets are set aside."
UNKNOWN = "- It is not known how far topic t goes back.\n"


def test_a_doubt_needs_a_harm_and_a_lower_bound_must_be_true():
    def is_right(text, was_harmed):
        five = {("t", 0): 5}
        return not [*rules.unexplained("command", text, was_harmed),
                    *rules.counted("command", r"has (\d+) offsets", text, five, five)]

    exact, unknown = HAS.format(5) + TOTAL.format(5), UNKNOWN + TOTAL.format("at least 2")
    assert is_right(exact, False) and is_right(unknown, True)
    assert not is_right(unknown, False)
    assert not is_right(HAS.format(5) + TOTAL.format("at least 5"), False)
    assert not is_right(UNKNOWN + TOTAL.format("at least 6"), True)
    assert not is_right(HAS.format(4) + TOTAL.format("at least 4"), True)
