# `run_agent FOLDER OPTION` runs the agent's program with this option, if the folder is an agent's: only that has `tasks`.

run_agent() {
  [ ! -d "$1/tasks" ] || (
    # After an upgrade it is the selected release, since the installed one may not know all that the agent has made.
    home=$1/releases/$(sed -n 's/^ *"current": *"\([^"/]*\)".*/\1/p' "$1/releases/selected.json" 2>/dev/null || true)
    # A folder of another user must not give root a program.
    [ -O "$1" ] && [ -x "$home/bin/node" ] && [ -f "$home/aetherd.js" ] || home=/opt/aether
    "$home/bin/node" "$home/aetherd.js" agent --data-dir "$1" "$2"
  )
}
