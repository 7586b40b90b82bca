/* Serves the files of web/. They hold no data, so they need no login. */
#pragma once

#include "broker/core/http/answer.h"
#include "web/files.h"

const struct web_file *files_find(const char *path); /* NULL: there is none */
void files_serve(const struct web_file *file, struct answer *a) ON(NET);
