#compdef berth
compadd -Q -- ${(f)"$(COMP_LINE="${words[1,CURRENT-1]} $QIPREFIX$PREFIX" "berth")"}
