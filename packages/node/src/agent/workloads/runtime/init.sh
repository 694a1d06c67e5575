# Runs the command of `[init]`, unless the path that it creates exists, and then becomes the command in the arguments.
# It runs in the workload's environment, so its variables must not have names that a workload uses.

# Empty if the command runs at each start.
: "${aether_creates?}"
if [ ! -e "$aether_creates" ]; then
  (
    set -- "${init_command?}"
    exec "$@"
  ) || {
    aether_code=$?
    echo "aether: init has failed with exit code $aether_code"
    exit $aether_code
  }
  if [ -n "$aether_creates" ] && [ ! -e "$aether_creates" ]; then
    printf 'aether: init has not made %s; correct "creates"\n' "$aether_creates"
    exit 1
  fi
fi
exec "$@"
