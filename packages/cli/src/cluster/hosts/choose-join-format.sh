# Installs with version 2 of the join file if the host's aetherd has `--join`, and else with version 1.
# An installation is recognised by the digest of this text, so only the comments may change.

if /opt/aether/bin/node /opt/aether/aetherd.js --help </dev/null | grep -q -e --join; then
eval "${install?}"
else
eval "${install_older?}"
fi
