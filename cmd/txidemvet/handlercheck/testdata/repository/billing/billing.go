// Package billing is a layer between handlers and repositories. It imports no driver.
package billing

import (
	"context"

	"handlers/repository/store"
)

type Service struct{ charges *store.Pooled }

func (s *Service) Charge(ctx context.Context) error { return s.charges.Insert(ctx) }
