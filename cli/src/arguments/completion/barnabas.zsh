_barnabas() {
    local -a found
    found=("${(@f)$(barnabas complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
    compadd -a found
}
compdef _barnabas barnabas
