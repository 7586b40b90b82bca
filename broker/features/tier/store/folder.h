/* A store in a folder, which all brokers share. A key is the path of a file in it. */
#pragma once

#include "broker/features/tier/store/store_open.h"

constexpr int FOLDER_ROOT_MAX = 2048;

/* Whether a cluster has made a store of this folder, or of the one that it was copied from. */
bool folder_store_exists(const char *root);
/* Touches no file yet. */
void folder_store_open(const char *root, struct store_host *out);
