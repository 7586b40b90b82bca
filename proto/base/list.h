/*
 * An intrusive doubly linked list: the link is a field of the item. So an item is removed in O(1),
 * and nothing is allocated. A node that is in no list has next == NULL.
 */
#pragma once

#include "proto/base/check.h"

struct list {
    struct list *prev;
    struct list *next;
};

static inline void list_init(struct list *head)
{
    head->prev = head->next = head;
}

static inline bool list_is_empty(const struct list *head)
{
    return head->next == head;
}

static inline bool list_is_linked(const struct list *node)
{
    return node->next != nullptr;
}

static inline void list_insert_before(struct list *at, struct list *node)
{
    node->prev = at->prev;
    node->next = at;
    at->prev->next = node;
    at->prev = node;
}

static inline void list_push_back(struct list *head, struct list *node)
{
    list_insert_before(head, node);
}

static inline void list_push_front(struct list *head, struct list *node)
{
    list_insert_before(head->next, node);
}

/* Does nothing if the node is in no list. */
static inline void list_remove(struct list *node)
{
    if (node->next == nullptr)
        return;
    node->prev->next = node->next;
    node->next->prev = node->prev;
    node->prev = node->next = nullptr;
}

static inline struct list *list_pop_front(struct list *head)
{
    struct list *node = head->next;
    if (node == head)
        return nullptr;
    list_remove(node);
    return node;
}

/* Moves all nodes of `from` to the end of `to`. */
static inline void list_splice(struct list *to, struct list *from)
{
    struct list *node;
    while ((node = list_pop_front(from)) != nullptr)
        list_push_back(to, node);
}

/* `item` may be removed inside the loop. */
#define LIST_FOR_EACH(item, head, type, member)                                                    \
    for (type *item = CONTAINER_OF((head)->next, type, member),                                    \
              *item##_next_ = CONTAINER_OF(item->member.next, type, member);                       \
         &item->member != (head);                                                                  \
         item = item##_next_, item##_next_ = CONTAINER_OF(item->member.next, type, member))
