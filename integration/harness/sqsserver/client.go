package sqsserver

import (
	"context"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

const (
	region        = "us-east-1"
	administrator = "TXIDEMTESTSERVERUSER" // the access key that needs no policy
)

// httpClient uses no proxy. moto closes the connection after each response.
var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// Config configures a client of any service for the server at url, with static credentials that allow everything. It reads
// nothing from the environment.
func Config(url string) aws.Config {
	return aws.Config{BaseEndpoint: &url, HTTPClient: httpClient, Region: region, Credentials: static(administrator, administrator)}
}

// Connect returns an SQS client for the server at url.
func Connect(url string) *sqs.Client { return sqs.NewFromConfig(Config(url)) }

func static(key, secret string) aws.CredentialsProviderFunc {
	return func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: key, SecretAccessKey: secret}, nil
	}
}
