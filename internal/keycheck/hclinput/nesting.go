package hclinput

import (
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

func tooDeep(name string, line int) error {
	return fmt.Errorf("%s:%d: more than %d levels of brackets and operators: split the expression", name, line, MaxNesting)
}

// tooDeepAt returns the line at which a text exceeds MaxNesting, or 0.
func tooDeepAt(content []byte, lex func([]byte, string, hcl.Pos) (hclsyntax.Tokens, hcl.Diagnostics)) int {
	if countSigns(content) <= MaxNesting { // Most files need not be scanned twice.
		return 0
	}
	tokens, _ := lex(content, "", hcl.InitialPos)
	n := nesting{open: []bracket{{endsAtNewline: true}}}
	for i, token := range tokens {
		n.read(token, tokens[i+1:])
		if n.depth > MaxNesting {
			return token.Range.Start.Line
		}
	}
	return 0
}

// countSigns returns an upper limit of the nesting.
func countSigns(content []byte) int {
	count := 0
	for _, c := range content {
		switch c {
		case '(', '[', '{', '"', '?', '!', '-', '+', '*', '/', '%', '<', '>', '=', '&', '|':
			count++
		}
	}
	return count
}

// nesting follows the depth of the syntax tree through a file's tokens.
type nesting struct {
	open  []bracket
	depth int
}

// bracket is an open bracket, string or template sequence.
type bracket struct {
	closer hclsyntax.TokenType
	// operators counts those of the current element, each of which adds a level to the tree.
	operators     int
	endsAtNewline bool
}

var closers = map[hclsyntax.TokenType]hclsyntax.TokenType{
	hclsyntax.TokenOParen: hclsyntax.TokenCParen, hclsyntax.TokenOBrack: hclsyntax.TokenCBrack, hclsyntax.TokenOBrace: hclsyntax.TokenCBrace,
	hclsyntax.TokenOQuote: hclsyntax.TokenCQuote, hclsyntax.TokenOHeredoc: hclsyntax.TokenCHeredoc,
	hclsyntax.TokenTemplateInterp: hclsyntax.TokenTemplateSeqEnd, hclsyntax.TokenTemplateControl: hclsyntax.TokenTemplateSeqEnd,
}

func (n *nesting) read(token hclsyntax.Token, rest hclsyntax.Tokens) {
	inner := &n.open[len(n.open)-1]
	switch token.Type {
	case inner.closer:
		n.open, n.depth = n.open[:len(n.open)-1], n.depth-inner.operators-1
	case hclsyntax.TokenComma:
		n.add(-inner.operators)
	case hclsyntax.TokenNewline, hclsyntax.TokenComment:
		if inner.endsAtNewline && token.Bytes[len(token.Bytes)-1] == '\n' {
			n.add(-inner.operators)
		}
	case hclsyntax.TokenTemplateControl:
		switch firstWord(rest) {
		case "if", "for":
			n.add(1)
		case "endif", "endfor":
			n.add(-min(inner.operators, 1))
		}
	case hclsyntax.TokenOBrack, hclsyntax.TokenQuestion, hclsyntax.TokenBang, hclsyntax.TokenMinus, hclsyntax.TokenPlus, hclsyntax.TokenStar,
		hclsyntax.TokenSlash, hclsyntax.TokenPercent, hclsyntax.TokenAnd, hclsyntax.TokenOr, hclsyntax.TokenEqualOp, hclsyntax.TokenNotEqual,
		hclsyntax.TokenLessThan, hclsyntax.TokenLessThanEq, hclsyntax.TokenGreaterThan, hclsyntax.TokenGreaterThanEq:
		n.add(1)
	default:
	}
	if closer, opens := closers[token.Type]; opens {
		endsAtNewline := token.Type == hclsyntax.TokenOBrace && firstWord(rest) != "for"
		n.open, n.depth = append(n.open, bracket{closer: closer, endsAtNewline: endsAtNewline}), n.depth+1
	}
}

func (n *nesting) add(operators int) {
	n.open[len(n.open)-1].operators += operators
	n.depth += operators
}

func firstWord(tokens hclsyntax.Tokens) string {
	for _, token := range tokens {
		if token.Type != hclsyntax.TokenNewline && token.Type != hclsyntax.TokenComment {
			return string(token.Bytes)
		}
	}
	return ""
}
