# Defines `install_packages NAME…`. If a package is still missing after three rounds, it prints "failed NAME: CAUSE" for each, and fails.

. ./has.sh
: "${state?}"
run_apt() {
  # With Pattern-Only no name is read as a regular expression. needrestart would restart the unit that holds the workloads.
  until output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -qy \
    -o APT::Cmd::Pattern-Only=true -o Dpkg::Options::=--force-confold "$@" 2>&1); do
    # A new machine's own upgrades often hold apt's locks, so apt waits, for ten minutes in all. Its own option for that does not cover the
    # locks of the lists and the downloads.
    case $output in *"Could not get lock"*) [ "$(date +%s)" -lt "$deadline" ] || return 1; sleep 3 ;; *) return 1 ;; esac
  done
}
cause() { printf '%s\n' "$output" | grep -Em1 '^(E:|W: Failed|Error|No match)' | cut -c1-200; }
add() {
  # No package is removed for another.
  if has dnf; then output=$(LC_ALL=C dnf -qy install "$@" 2>&1); else run_apt install --no-install-recommends --no-remove "$@"; fi || return 1
  for added; do rm -f "$state/failed.$added"; done
}
install_packages() {
  [ $# -gt 0 ] || return 0
  mkdir -p "$state"
  deadline=$(($(date +%s) + 600))
  # The agent starts HAProxy itself. The distribution's service is masked before it exists, so that it never starts.
  case " $* " in *" haproxy "*) has haproxy || systemctl -q mask haproxy.service || true ;; esac
  for pause in 0 2 8; do
    sleep $pause
    sources=
    if ! has dnf; then
      # The update fails for any one broken source, which the installation may not need. Its error is kept, because apt says "Unable to
      # locate" both of a misspelt name and when no source answers.
      run_apt update || true
      sources=$(cause)
      # A round first finishes what a power cut has left of an earlier one.
      DEBIAN_FRONTEND=noninteractive dpkg --force-confold --configure -a >/dev/null 2>&1 || true
      [ -z "$(dpkg --audit)" ] || run_apt install --no-install-recommends --no-remove -f || true
    fi
    add "$@" && return
    # One unknown name fails the whole command, so the packages are then tried one by one.
    for name; do
      shift
      add "$name" && continue
      why=$(cause)
      printf '%s\n' "${why:-$(printf %s "$output" | tail -n1)}${sources:+; $sources}" >"$state/failed.$name"
      set -- "$@" "$name"
    done
    [ $# -gt 0 ] || return 0
  done
  for name; do echo "failed $name: $(cat "$state/failed.$name")"; done
  return 1
} </dev/null
