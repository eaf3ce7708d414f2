complete -F _berth berth; _berth() { mapfile -t COMPREPLY < <(COMP_LINE=${COMP_LINE:0:COMP_POINT} "berth" bash); }
