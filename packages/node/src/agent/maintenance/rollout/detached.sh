# Runs the command in its arguments, and leaves its output and exit code in the folder $0.

# The line comes after `pid` is written, so the next agent finds every command that runs.
read -r _ || exit
# The agent's umask would make the installed files unreadable to other users.
umask 022
"$@" </dev/null >"$0/output" 2>&1
echo $? >"$0/exit"
