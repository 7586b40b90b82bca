/*
 * A test is written as TEST(its_claim) { … }, and runs without being listed anywhere. Tests run in
 * the order of their file. A file needs a main() only to do something before or after all of them.
 */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The body finds in *state what `setup` has put there. Either function may be NULL. */
#define TEST_WITH(name, setup, teardown)                                                           \
    static void name(void **state);                                                                \
    __attribute__((constructor)) static void add_##name(void)                                      \
    {                                                                                              \
        unit_add((struct CMUnitTest)cmocka_unit_test_setup_teardown(name, setup, teardown));       \
    }                                                                                              \
    static void name(void **state [[maybe_unused]])

#define TEST(name) TEST_WITH(name, nullptr, nullptr)

void unit_add(struct CMUnitTest test);

/* Runs all tests between these two functions, which may be NULL. Returns how many have failed. */
int unit_run(CMFixtureFunction setup, CMFixtureFunction teardown);
