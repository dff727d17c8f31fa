// Prints the exported declarations of the package in a folder with their types, one in a line.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	paths, err := filepath.Glob(filepath.Join(os.Args[1], "*.go"))
	if err != nil {
		log.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			log.Fatal(err)
		}
		ast.FileExports(file)
		ast.Inspect(file, show)
	}
}

func show(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.FuncDecl:
		receiver := strings.Join(typesOf(node.Recv), "")
		if receiver == "" || ast.IsExported(strings.TrimPrefix(receiver, "*")) {
			fmt.Println("func", receiver, node.Name, typesOf(node.Type.Params), typesOf(node.Type.Results))
		}
	case *ast.ValueSpec:
		for _, name := range node.Names {
			fmt.Println("value", name)
		}
	case *ast.TypeSpec:
		structure, isStruct := node.Type.(*ast.StructType)
		if !isStruct {
			fmt.Println("type", node.Name, types.ExprString(node.Type))
			break
		}
		fmt.Println("struct", node.Name)
		for _, field := range structure.Fields.List {
			fmt.Println("field", node.Name, field.Names, types.ExprString(field.Type))
		}
	default:
		return true
	}
	return false
}

// typesOf leaves out the names of parameters, which callers do not see.
func typesOf(fields *ast.FieldList) (all []string) {
	if fields == nil {
		return nil
	}
	for _, field := range fields.List {
		for range max(1, len(field.Names)) {
			all = append(all, types.ExprString(field.Type))
		}
	}
	return all
}
