/* A store in a folder, which all brokers share. A key is the path of a file in it. */
#pragma once

#include "broker/features/tier/store/store_open.h"

#define FOLDER_ROOT_MAX 2048

/* Touches no file yet. */
void folder_store_open(const char *root, struct store_host *out);
