// Writes the API reference of a Go module as Markdown, with one page for each public package.
// The standard library's go/doc reads the packages, as it does for `go doc`.
//
// Usage: go run godoc.go MODULE OUTPUT
package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/format"
	"go/parser"
	"go/token"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

type page struct {
	bytes.Buffer
	files *token.FileSet
	pkg   *doc.Package
	// The import paths of all public packages. The first one is the module's root.
	public []string
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	module, output := os.Args[1], os.Args[2]
	list := exec.Command("go", "list", "-find", "./...")
	list.Dir, list.Stderr = module, os.Stderr
	public := slices.DeleteFunc(strings.Fields(string(must(list.Output()))), func(path string) bool {
		return strings.Contains(path, "/internal")
	})
	for _, path := range public {
		folder := strings.TrimPrefix(path, public[0])
		p := page{files: token.NewFileSet(), public: public}
		var files []*ast.File
		for _, name := range must(filepath.Glob(filepath.Join(module, folder, "*.go"))) {
			files = append(files, must(parser.ParseFile(p.files, name, nil, parser.ParseComments)))
		}
		p.pkg = must(doc.NewFromFiles(p.files, files, path))
		p.writePackage()
		must(0, os.MkdirAll(filepath.Join(output, folder), 0o755))
		must(0, os.WriteFile(filepath.Join(output, folder, "index.md"), p.Bytes(), 0o644))
	}
}

func (p *page) writePackage() {
	fmt.Fprintf(p, "# Go package %s\n\n```go\nimport %q\n```\n\n", p.pkg.Name, p.pkg.ImportPath)
	p.writeComment(p.pkg.Doc)
	p.WriteString("## Packages\n\n")
	for _, path := range p.public {
		fmt.Fprintf(p, "- [%s](%s)\n", path, p.address(path))
	}
	if len(p.pkg.Consts)+len(p.pkg.Vars) > 0 {
		p.WriteString("\n## Constants and variables\n\n")
		p.writeValues(p.pkg.Consts, p.pkg.Vars)
	}
	p.writeFuncs("##", p.pkg.Funcs)
	for _, t := range p.pkg.Types {
		fmt.Fprintf(p, "\n<a id=%q></a>\n\n## type %s\n\n", t.Name, t.Name)
		p.writeDeclaration(t.Decl, t.Doc)
		p.writeValues(t.Consts, t.Vars)
		p.writeFuncs("###", t.Funcs)
		p.writeFuncs("###", t.Methods)
	}
}

func (p *page) writeValues(constants, variables []*doc.Value) {
	for _, value := range slices.Concat(constants, variables) {
		for _, name := range value.Names {
			fmt.Fprintf(p, "<a id=%q></a>", name)
		}
		p.WriteString("\n\n")
		p.writeDeclaration(value.Decl, value.Doc)
	}
}

func (p *page) writeFuncs(heading string, funcs []*doc.Func) {
	for _, f := range funcs {
		name := f.Name
		if f.Recv != "" {
			receiver, _, _ := strings.Cut(strings.TrimPrefix(f.Recv, "*"), "[")
			name = receiver + "." + name
		}
		fmt.Fprintf(p, "\n<a id=%q></a>\n\n%s func %s\n\n", name, heading, name)
		p.writeDeclaration(f.Decl, f.Doc)
	}
}

func (p *page) writeDeclaration(declaration ast.Decl, text string) {
	p.WriteString("```go\n")
	must(0, format.Node(p, p.files, declaration))
	p.WriteString("\n```\n\n")
	p.writeComment(text)
}

func (p *page) writeComment(text string) {
	printer := p.pkg.Printer()
	printer.HeadingID = func(*comment.Heading) string { return "" }
	printer.DocLinkURL = p.link
	p.Write(printer.Markdown(p.pkg.Parser().Parse(text)))
	p.WriteString("\n")
}

// address returns the address of a public package's page, relative to this page.
func (p *page) address(path string) string {
	return must(filepath.Rel(p.pkg.ImportPath, path)) + "/index.md"
}

func (p *page) link(link *comment.DocLink) string {
	if link.ImportPath != "" && !slices.Contains(p.public, link.ImportPath) {
		return link.DefaultURL("https://pkg.go.dev")
	}
	address, anchor := "", link.Name
	if link.ImportPath != "" {
		address = p.address(link.ImportPath)
	}
	// Fields have no anchors, so a link to any member leads to its type.
	if link.Recv != "" {
		anchor = link.Recv
	}
	return strings.TrimSuffix(address+"#"+anchor, "#")
}
