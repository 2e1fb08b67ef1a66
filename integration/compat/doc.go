// Package compat checks that the working tree is compatible with every release, which it builds from git history.
//
// Most tests run the same program against both versions and collect facts: named observations such as an outcome, a flag's
// default or the type of a JSON key. Every fact of a release must hold in the working tree. New facts are allowed.
//
// To add a release, append it to releases in main_test.go. A probe in testdata may use only the API of the oldest release that
// names it. To cover newer API, add a probe and list the release once for each.
package compat
