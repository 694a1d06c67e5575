#!/bin/sh
# ssh-add asks again and again for a wrong passphrase, until it gets an empty one.
case "$1" in "Bad passphrase"*) echo ;; *) printf '%s\n' "$AETHER_ANSWER" ;; esac
