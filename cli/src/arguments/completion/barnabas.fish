function __barnabas
    set -l words (commandline -opc) (commandline -ct)
    barnabas complete -- $words[2..] 2>/dev/null
end
complete -c barnabas -f -a '(__barnabas)'
