#pragma once

/* The bytes of the built-in digits. As an array of Swift, they would take a quarter of a minute to compile. */
static inline const unsigned char *shim_digits(long *byte_count) {
    static const unsigned char bytes[] = {
#embed "digits.csv.gz"
    };
    *byte_count = sizeof bytes;
    return bytes;
}
