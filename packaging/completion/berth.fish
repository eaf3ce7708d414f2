complete -f -c berth -a '(COMP_LINE=(commandline -cp | string collect) "berth" | string unescape)'
