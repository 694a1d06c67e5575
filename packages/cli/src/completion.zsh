# zsh runs completion.bash through its own emulation: when this is sourced, and as `_aether` in a folder of $fpath.

#compdef aether
## aether completion for zsh: source <(aether completion zsh)
(( $+functions[compdef] )) || { autoload -U +X compinit && compinit -u }
(( $+functions[_bash_complete] )) || { autoload -U +X bashcompinit && bashcompinit }
eval "${bash_functions?}"
if [ "$funcstack[1]" = _aether ]; then _bash_complete -F _aether_words; else complete -F _aether_words aether; fi
