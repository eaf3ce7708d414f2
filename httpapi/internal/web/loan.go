package web

import (
	"context"
	"net/http"
)

// Loan is a token that this agent adds to the requests of a client, which does not get the secret.
type Loan struct {
	Token    func(*http.Request) string // "": there is none now
	ReadOnly bool
}

type loanKey struct{}

// WithLoan marks the context of a request to which a loan has added its token.
func WithLoan(ctx context.Context, l *Loan) context.Context {
	return context.WithValue(ctx, loanKey{}, l)
}

// LoanOf returns the loan of a request, or nil.
func LoanOf(ctx context.Context) *Loan {
	l, _ := ctx.Value(loanKey{}).(*Loan)
	return l
}
