/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * actions.h - what a visitor can change. A link leads to a confirmation, and only its form acts.
 *
 * Each action is one request to the API in the visitor's name. So the API checks it, and writes its
 * audit record.
 */
#include "server/api/console/visit.h"

/* GET: the confirmation. POST: the action, if the form has the visitor's proof. */
void action_page(struct visit *visit);
/* Identifies a pipeline's question, so that an answer reaches no later one. */
struct str action_question_id(struct visit *visit, const struct json *pipeline);
