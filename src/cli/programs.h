/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * programs.h - the programs for Spark and Trino that come with tarn.
 */
#include "base/arena.h"

/* The path of the program that compacts with "spark" or "trino". USAGE, NOT_FOUND. */
status programs_find(const char *engine, struct arena *arena, struct diag *diag, const char **out);
/* Copies this program and those for engines below `folder`, as a package lays them out. The image
 * has no other tool that could bring them into a container of the user's. */
status programs_copy(const char *folder, struct arena *arena, struct diag *diag);
