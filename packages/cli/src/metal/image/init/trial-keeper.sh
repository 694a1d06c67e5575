# Runs beside a trial until it is confirmed, in the new root. $1: the generation's folder, $2: the deadline, in seconds since the boot.
# It keeps what the console shows for the old system. It also ends the trial if a program of the system has fed or stopped softdog.

: "${watchdogs?}" "${console_name?}" "${screen_name?}"
# shellcheck disable=SC2086 # Without $3 the program gets no argument.
keep() { "$2" $3 >"$1.new" && sync "$1.new" && mv "$1.new" "$1"; }
while [ -d "$watchdogs" ]; do
  keep "$1/$console_name" dmesg
  keep "$1/$screen_name" cat /dev/vcsa
  sleep 5
done &
while [ -d "$watchdogs" ]; do
  read -r uptime _ </proc/uptime
  [ "${uptime%.*}" -lt "$2" ] || { echo "<2>aether: the trial was not confirmed; rebooting" >/dev/kmsg; reboot -nf; }
  sleep 5
done &
