# Skips its input up to an empty line, decodes the next line from Base64 and runs it as a script. The rest of the input is the script's.
# What it skips is a password that sudo has not read, because an earlier script has given the user a rule with NOPASSWD.
# It must stay one line without single quotes, so that any login shell, also csh, hands it to `sh` unchanged.
while IFS= read -r line && [ -n "$line" ]; do :; done; read -r script && eval "$(echo "$script" | base64 -d)"
