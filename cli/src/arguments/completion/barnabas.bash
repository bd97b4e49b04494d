_barnabas() {
    # The bash of macOS is too old for mapfile.
    local word
    COMPREPLY=()
    while IFS= read -r word; do COMPREPLY+=("$word"); done < <(
        barnabas complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null
    )
}
complete -o default -F _barnabas barnabas
