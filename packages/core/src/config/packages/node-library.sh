# Installs libatomic.so.1 if it is missing, or ends the script. Node needs it, and bare systems and the vendors' images lack it.
# It does without install.sh, for which AWS's user data has no room.

tries=0
until ldconfig -p | grep -q libatomic.so.1; do
  [ $tries -lt 5 ] || { echo "Node needs libatomic.so.1; run there: sudo apt-get install libatomic1 (or dnf install libatomic)"; exit 1; }
  # A new machine's own upgrades may hold the lock of apt's lists, for which apt does not wait.
  sleep $((tries * 2))
  tries=$((tries + 1))
  # needrestart would restart the unit that holds the workloads. dpkg first finishes what a power cut has left.
  dnf -y install libatomic 2>/dev/null || (
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
    dpkg --configure -a
    apt-get update
    apt-get -y -o DPkg::Lock::Timeout=120 install libatomic1
  ) || true
done </dev/null >&2
