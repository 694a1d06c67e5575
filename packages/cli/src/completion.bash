# The tables of commands and flags are filled in as `case` statements.
# No variable may be named `path`: zsh runs this too, and ties that name to $PATH.
# shellcheck shell=bash disable=SC2207 # zsh and the bash of macOS have no mapfile.

## aether completion for bash: source <(aether completion bash)
# The id follows `node/` directly. The error is ignored because zsh has no compopt.
_aether_no_space_after_slash() {
  case "${COMPREPLY[*]}" in */) compopt -o nospace 2>/dev/null || : ;; esac
}
# The arguments are the verbs that may stand in place of a file.
_aether_offer_files() {
  case "$word" in -*) return 1 ;; esac
  local IFS=$'\n' verb
  compopt -o filenames 2>/dev/null
  COMPREPLY=($(compgen -f -- "$word"))
  for verb in "$@"; do
    case "$verb" in "$word"*) COMPREPLY+=("$verb") ;; esac
  done
  return 0
}
_aether() {
  # shellcheck disable=SC2034 # The tables read `before`.
  local word="${COMP_WORDS[COMP_CWORD]}" before="${COMP_WORDS[COMP_CWORD-1]}" typed="" flags="" words="" part value=""
  # `typed` collects the command's words, without flags, their values and arguments.
  for part in "${COMP_WORDS[@]:1:$((COMP_CWORD-1))}"; do
    if [ -n "$value" ]; then value=""; continue; fi
    eval "${skip_flag_with_value?}"
    case "$part" in -*) continue ;; esac
    eval "${take_nested_command?}"
    eval "${skip_argument?}"
    typed="${typed:+$typed }$part"
  done
  eval "${offer_value_of_command?}"
  eval "${offer_value?}"
  eval "${list_words_and_flags?}"
  case "$word" in -*) words="$flags" ;; esac
  COMPREPLY=($(compgen -W "$words" -- "$word"))
  [ "${#COMPREPLY[@]}" -gt 0 ] || COMPREPLY=($(compgen -W "$flags" -- "$word"))
  _aether_no_space_after_slash
}
complete -F _aether aether
