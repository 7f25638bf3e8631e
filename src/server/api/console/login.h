/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * login.h - who visits the console: the form, the cookie, and the logout.
 *
 * Only this file reads the cookie, so it counts for no route of the API or of the admin port.
 */
#include "server/api/console/sessions.h"
#include "server/api/console/visit.h"

/* Finds the visitor, and asks the API about it. False: it has to log in, and the page is the
 * form. */
bool login_identify(struct sessions *sessions, struct visit *visit);
/* Replaces the page with the form. */
void login_form(struct visit *visit);
/* Both take a form that was sent. */
void login_submit(struct sessions *sessions, struct visit *visit);
void login_end(struct sessions *sessions, struct visit *visit);
/* Sends the browser to the identity provider, and takes it back. Both wait for the provider. */
void login_leave(struct visit *visit);
void login_return(struct sessions *sessions, struct visit *visit);
/* `wanted` if it is a page of this console, else the first page. */
struct str login_next(struct str wanted);
