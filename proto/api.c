/* Finds an API in the generated table. */
#include "proto/api.h"

#include "proto/base/search.h"

const struct api_info *api_find(int16_t key)
{
    /* The first keys have no gaps, and Produce and Fetch are among them. */
    if ((size_t)key < api_table_count && api_table[key].key == key)
        return &api_table[key];
    size_t at = SEARCH(i, api_table_count, api_table[i].key < key);
    return at < api_table_count && api_table[at].key == key ? &api_table[at] : nullptr;
}
