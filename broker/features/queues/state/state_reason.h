/* Updates and dead letters say in a sentence what they wait for. */
#pragma once

constexpr int CLAIM_REASON_SIZE = 400;

struct claim_figures {
    /* What updates or dead letters wait for, as a sentence; "": nothing has failed. */
    char state_waits[CLAIM_REASON_SIZE];
    char letters_wait[CLAIM_REASON_SIZE];
};
