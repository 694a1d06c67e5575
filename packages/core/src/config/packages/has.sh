# Whether a program is installed.
has() { command -v "$1" >/dev/null; }
