# `need PROGRAM [APT_NAME [DNF_NAME]]` asks for the program, so that one from another source counts.

. ./has.sh
need() { has "$1" || if has dnf; then packages="$packages ${3:-${2:-$1}}"; else packages="$packages ${2:-$1}"; fi; }
