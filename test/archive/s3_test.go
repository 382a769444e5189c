//go:build servers && s3

package archive

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// TestMomentsOnS3 needs SeaweedFS, on the path or named by WEED.
func TestMomentsOnS3(t *testing.T) {
	s := newSite(t, 3)
	args := []string{"server", "-s3", "-dir", s.dir, "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB", "64", "-volume.max", "100"}
	var last net.Listener
	var held []net.Listener
	for _, flag := range strings.Fields("master.port.grpc master.port volume.port.grpc volume.port filer.port.grpc filer.port s3.port.grpc s3.port") {
		var err error
		if last, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		held, args = append(held, last), append(args, fmt.Sprintf("-%s=%d", flag, last.Addr().(*net.TCPAddr).Port))
	}
	for _, l := range held {
		l.Close()
	}
	t.Setenv("AWS_ENDPOINT_URL", "http://"+last.Addr().String())
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_REGION", "us-east-1")
	weed := exec.Command(cmp.Or(os.Getenv("WEED"), "weed"), args...)
	weed.Dir = s.dir
	start(t, weed)
	store, err := minio.New(last.Addr().String(), &minio.Options{Creds: credentials.NewEnvAWS()})
	if err != nil {
		t.Fatal(err)
	}
	s.Until("SeaweedFS stores an object", 3*time.Minute, func(ctx context.Context) bool {
		store.MakeBucket(ctx, "bucket", minio.MakeBucketOptions{})
		_, err := store.PutObject(ctx, "bucket", "other", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		return err == nil
	})
	s.dir = "s3://bucket/archive/"
	checkMoments(s)
}
