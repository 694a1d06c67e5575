# Runs the launcher. Its signers and secrets are files in memory, which go when the script ends.

: "${signers?}" "${verb?}" "${folder?}"
inputs=$(mktemp -d -p /run)
trap 'rm -rf $inputs' EXIT
trap 'exit 1' HUP INT TERM PIPE
printf %s "$signers" >"$inputs/signers"
eval "${write_secrets?}"
eval "${set_options?}"
aether/bin/aetherd bundle "$verb" "$folder" --signers "$inputs/signers" -o json "$@" </dev/null
