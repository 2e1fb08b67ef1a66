package http

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/jackc/pgx/v5"
	"github.com/labstack/echo/v4"
	"github.com/stretchr/testify/require"
)

// order is the body of a request, and charged that of its answer.
type (
	order   struct{ Cents int }
	charged struct {
		Account string
		ID      int
	}
)

// The handlers of each router have what it knows of the request: its parameters, its binding, and its rendering where that
// goes through w.
func TestRouters(t *testing.T) {
	t.Parallel()
	for name, router := range map[string]func(*shop) http.Handler{
		"net/http": withServeMux, "chi": withChi, "echo": withEcho, "gin": withGin,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			server := s.serve(router(s))
			for _, replayed := range []bool{false, true} {
				r, err := send(t.Context(), server.Client(), server.URL+"/accounts/alice/charges", "k", `{"Cents": 5}`)
				require.NoError(t, err)
				require.Equal(t, http.StatusCreated, r.status, r.body)
				require.JSONEq(t, `{"Account": "alice", "ID": 1}`, r.body)
				require.Equal(t, replayed, r.replayed())
			}
			s.requireCharges(1)
		})
	}
}

func withServeMux(s *shop) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /accounts/{account}/charges", s.keys.Handle(
		func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			return chargeAccount(w, r, tx, r.PathValue("account"))
		}))
	return mux
}

func withChi(s *shop) http.Handler {
	router := chi.NewRouter()
	router.Post("/accounts/{account}/charges", s.keys.Handle(
		func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			return chargeAccount(w, r, tx, chi.URLParam(r, "account"))
		}))
	return router
}

func chargeAccount(w http.ResponseWriter, r *http.Request, tx pgx.Tx, account string) error {
	var o order
	if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
		return err
	}
	id, err := insert(r.Context(), tx, o.Cents)
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusCreated)
	return json.NewEncoder(w).Encode(charged{account, id})
}

// The context of echo is given the request and the response of the transaction, and then works as ever.
func withEcho(s *shop) http.Handler {
	e := echo.New()
	e.POST("/accounts/:account/charges", func(c echo.Context) error {
		outer := c.Response()
		s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			c.SetRequest(r)
			c.SetResponse(echo.NewResponse(w, e))
			defer c.SetResponse(outer)
			var o order
			if err := c.Bind(&o); err != nil {
				return err
			}
			id, err := insert(r.Context(), tx, o.Cents)
			if err != nil {
				return err
			}
			return c.JSON(http.StatusCreated, charged{c.Param("account"), id})
		})(outer, c.Request())
		return nil
	})
	return e
}

// The writer of gin's context would answer before COMMIT: answer through w.
func withGin(s *shop) http.Handler {
	gin.SetMode(gin.ReleaseMode)
	router := gin.New()
	router.POST("/accounts/:account/charges", func(c *gin.Context) {
		s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			c.Request = r
			var o order
			if err := c.ShouldBindJSON(&o); err != nil {
				return err
			}
			id, err := insert(r.Context(), tx, o.Cents)
			if err != nil {
				return err
			}
			w.WriteHeader(http.StatusCreated)
			return json.NewEncoder(w).Encode(charged{c.Param("account"), id})
		})(c.Writer, c.Request)
	})
	return router
}
