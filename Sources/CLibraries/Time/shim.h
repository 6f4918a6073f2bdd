#pragma once
#include <time.h>

/* The C library declares it for X/Open's sources only, so Swift's module lacks it. */
char *strptime(const char *text, const char *format, struct tm *parts);
