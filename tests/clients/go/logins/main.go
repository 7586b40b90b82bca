// franz-go and sarama send one record for each login in the file that test_logins.py wrote.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	xdg "github.com/xdg-go/scram"

	. "millrace/clients/scenario"
)

type login struct{ address, authority, mechanism, user, secret, topic string }

func main() {
	var all []Scenario
	for _, line := range strings.Split(string(Got(os.ReadFile(os.Args[1]))), "\n") {
		f := strings.Split(line, "\t")
		l := login{f[1], f[2], f[3], f[4], f[5], f[6]}
		all = append(all, Scenario{Name: "franz-" + f[0], Run: l.byFranz},
			Scenario{Name: "sarama-" + f[0], Run: l.bySarama})
	}
	Main(all)
}

func (l login) trust() *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(Got(os.ReadFile(l.authority)))
	return &tls.Config{RootCAs: pool}
}

func (l login) byFranz() {
	mechanisms := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: l.user, Pass: l.secret}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: l.user, Pass: l.secret}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: l.user, Pass: l.secret}.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: l.secret}.AsMechanism(),
	}
	client := Got(kgo.NewClient(kgo.SeedBrokers(l.address), kgo.DialTLSConfig(l.trust()),
		kgo.SASL(mechanisms[l.mechanism])))
	defer client.Close()
	Do(client.ProduceSync(Context(), &kgo.Record{Topic: l.topic}).FirstErr())
}

// Token makes a login sarama's source of web tokens.
func (l login) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: l.secret}, nil
}

// sarama leaves SCRAM to a library of the user's choice.
type conversation struct {
	*xdg.ClientConversation
	hash xdg.HashGeneratorFcn
}

func (c *conversation) Begin(user, password, authzid string) error {
	c.ClientConversation = Got(c.hash.NewClient(user, password, authzid)).NewConversation()
	return nil
}

func (l login) bySarama() {
	hashes := map[string]xdg.HashGeneratorFcn{"SCRAM-SHA-256": xdg.SHA256, "SCRAM-SHA-512": xdg.SHA512}
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Net.TLS.Enable, config.Net.TLS.Config = true, l.trust()
	s := &config.Net.SASL
	s.Enable, s.Mechanism = true, sarama.SASLMechanism(l.mechanism)
	s.User, s.Password, s.TokenProvider = l.user, l.secret, l
	s.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		return &conversation{hash: hashes[l.mechanism]}
	}
	producer := Got(sarama.NewSyncProducer([]string{l.address}, config))
	defer producer.Close()
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: l.topic})
	Do(err)
}
