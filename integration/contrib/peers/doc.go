// Command peers compares txidem with other Go libraries that deduplicate messages. It measures the cost per message and counts
// the effects of a message that is delivered more than once. docs/alternatives.md has the method and the results.
package main
