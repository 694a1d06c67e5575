# softdog is the trial's deadline: it is started, and nobody feeds it. It cannot reset a frozen kernel, and hardware often cannot wait as
# long as a trial takes (iTCO_wdt: 613 s). So each hardware watchdog gets a feeder, which stops with the kernel.
# Hardware comes first, so that it has the numbers of any other boot.
# shellcheck disable=SC2154 # It is a part of system.sh, which sets variables.

: "${watchdogs?}" "${manager_file?}" "${watchdog_modules?}"
start_watchdogs() {
  mkdir -p "$watchdogs" "${manager_file%/*}"
  { echo '[Manager]'; echo RuntimeWatchdogSec=0; } >"$manager_file"
  # shellcheck disable=SC2086 # The value is a list of words.
  /usr/sbin/modprobe -abq efi-pstore $watchdog_modules
  /usr/sbin/modprobe softdog "soft_margin=$seconds" nowayout=0 || fail "softdog cannot be loaded"
  for watchdog in /sys/class/watchdog/watchdog*; do
    short=${watchdog##*/}
    if [ "$(cat "$watchdog/identity")" = "Software Watchdog" ]; then
      echo >"/dev/$short" || fail "softdog cannot be started"
      : >"$watchdogs/$short"
    elif [ "$(cat "$watchdog/nowayout")" = 0 ]; then
      watchdog -F -T 60 -t 2 "/dev/$short" &
      echo $! >"$watchdogs/$short"
    fi
  done
  read -r uptime _ </proc/uptime
  # shellcheck disable=SC2034 # `start_keeper` reads it.
  deadline=$((${uptime%.*} + seconds + 5))
  say "this system is on trial: unless it is confirmed within $seconds s, the machine goes back"
}
