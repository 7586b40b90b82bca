// Does the jobs of test_registry_clients.py with franz-go's sr: program URL,URL,…
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	. "millrace/clients/scenario"
)

// The package has no serializers, so a job brings the encoded Body.
type job struct {
	Step, Topic, Name, Part, Whole string
	Type                           sr.SchemaType
	Body, Value                    []byte
}

var header sr.ConfluentHeader

func (j job) subject() string {
	return j.Topic + "-value"
}

func (j job) encode(id int) []byte {
	var index []int
	if j.Type == sr.TypeProtobuf {
		index = []int{0}
	}
	return append(Got(header.AppendEncode(nil, id, index)), j.Body...)
}

func write(cl *sr.Client, j job) []byte {
	part := Got(cl.CreateSchema(Context(), j.Name, sr.Schema{Type: j.Type, Schema: j.Part}))
	whole := sr.Schema{Type: j.Type, Schema: j.Whole, References: []sr.SchemaReference{
		{Name: j.Name, Subject: part.Subject, Version: part.Version}}}
	return j.encode(Got(cl.CreateSchema(Context(), j.subject(), whole)).ID)
}

func read(cl *sr.Client, j job) []byte {
	id, _, err := header.DecodeID(j.Value)
	Do(err)
	schema := Got(cl.SchemaByID(Context(), id))
	Check(schema.Type == j.Type && schema.References[0].Name == j.Name, "schema %v", schema)
	schema.Schema = j.Whole
	found := Got(cl.LookupSchema(Context(), j.subject(), schema))
	Check(bytes.Equal(j.encode(found.ID), j.Value), "id %d for %x", found.ID, j.Value)
	users := Got(cl.SchemaReferences(Context(), j.Name, 1))
	Check(len(users) == 1 && users[0].ID == id, "used by %v", users)
	return j.Value
}

func expectCode(code int, err error) {
	var refusal *sr.ResponseError
	Check(errors.As(err, &refusal) && refusal.ErrorCode == code, "%v instead of %d", err, code)
}

func administer(cl *sr.Client, j job) []byte {
	ctx, subject := Context(), j.subject()
	other := sr.Schema{Type: j.Type, Schema: j.Part}
	Do(cl.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)[0].Err)
	Check(cl.Compatibility(ctx, subject)[0].Level == sr.CompatFull, "another level")
	verdict := Got(cl.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, other))
	Check(!verdict.Is && len(verdict.Messages) > 0, "verdict %v", verdict)
	Do(cl.ResetCompatibility(ctx, subject)[0].Err)
	Do(cl.SetMode(ctx, sr.ModeReadOnly, subject)[0].Err)
	expectCode(42205, cl.DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	Do(cl.ResetMode(ctx, subject)[0].Err)
	expectCode(42206, cl.DeleteSchema(ctx, j.Name, 1, sr.SoftDelete))
	Got(cl.DeleteSubject(ctx, subject, sr.SoftDelete))
	Got(cl.DeleteSubject(ctx, subject, sr.HardDelete))
	left := Got(cl.Subjects(sr.WithParams(ctx, sr.ShowDeleted)))
	Check(slices.Contains(left, j.Name) && !slices.Contains(left, subject), "left: %v", left)
	return j.Value
}

func isRetriable(why any) bool {
	var refusal *sr.ResponseError
	var broken net.Error
	err, _ := why.(error)
	return errors.As(err, &broken) || errors.As(err, &refusal) && refusal.StatusCode >= 500
}

func run(cl *sr.Client, j job) (answer map[string]any) {
	defer func() {
		if why := recover(); why != nil {
			answer = map[string]any{"error": fmt.Sprint(why), "retriable": isRetriable(why)}
		}
	}()
	steps := map[string]func(*sr.Client, job) []byte{
		"write": write, "read": read, "administer": administer}
	return map[string]any{"value": steps[j.Step](cl, j)}
}

func main() {
	cl := Got(sr.NewClient(sr.URLs(Bootstrap()...)))
	for jobs := json.NewDecoder(os.Stdin); jobs.More(); {
		var j job
		Do(jobs.Decode(&j))
		Do(json.NewEncoder(os.Stdout).Encode(run(cl, j)))
	}
}
