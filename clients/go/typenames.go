// Finds a type of this program by its name, so that a recorded error needs no registration.

package slotcast

import (
	"reflect"
	"slices"
	"sync"
	"unsafe"
)

// The runtime keeps these two functions for other packages: see go.dev/issue/67401.

//go:linkname typelinks reflect.typelinks
func typelinks() (sections []unsafe.Pointer, offsets [][]int32)

//go:linkname rtypeOff reflect.rtypeOff
func rtypeOff(section unsafe.Pointer, offset int32) unsafe.Pointer

// typeByName returns nil unless one type fits. The number of methods tells apart types that are local to functions.
func typeByName(name string, methods int) reflect.Type {
	types := typesByName()[name]
	if len(types) > 1 {
		types = slices.DeleteFunc(slices.Clone(types), func(t reflect.Type) bool { return t.NumMethod() != methods })
	}
	if len(types) != 1 {
		return nil
	}
	return types[0]
}

var typesByName = sync.OnceValue(func() map[string][]reflect.Type {
	types := map[string][]reflect.Type{}
	add := func(t reflect.Type) {
		if name := nameOfType(t); !slices.Contains(types[name], t) {
			types[name] = append(types[name], t)
		}
	}
	sections, offsets := typelinks()
	for i, section := range sections {
		for _, offset := range offsets[i] {
			var value any // the first word of an interface is its type
			*(*unsafe.Pointer)(unsafe.Pointer(&value)) = rtypeOff(section, offset)
			// The linker lists no named type, but the pointer to each.
			t := reflect.TypeOf(value)
			if add(t); t.Kind() == reflect.Pointer {
				add(t.Elem())
			}
		}
	}
	return types
})

// nameOfType has the whole path of a type's package, which %T lacks.
func nameOfType(t reflect.Type) string {
	switch {
	case t.PkgPath() != "":
		return t.PkgPath() + "." + t.Name()
	case t.Kind() == reflect.Pointer:
		return "*" + nameOfType(t.Elem())
	}
	return t.String()
}
