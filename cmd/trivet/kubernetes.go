package main

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/helmhook"
	"github.com/trivetdb/trivet/node/kubernetes"
)

// kubernetesCommand has the steps of the Helm chart's hooks that need the API server.
func kubernetesCommand() *cobra.Command {
	c := &admin.Client{}
	cmd := &cobra.Command{Use: "kubernetes", Short: "Run the Helm chart's hooks", Args: noArgs, RunE: showHelp, Hidden: true}
	addConnectionFlags(cmd, c)
	cmd.AddCommand(prepareCommand(c), restoreOnceCommand(c), preStopCommand(c))
	return cmd
}

func prepareCommand(c *admin.Client) *cobra.Command {
	r := &helmhook.Release{}
	cmd := &cobra.Command{
		Use:   "prepare STATEFULSET",
		Short: "Prepare an install, upgrade or rollback",
		Long: `Prepare a release of the Helm chart for an install, upgrade or rollback: refuse
a scale-down or rollout that would lose the quorum, create missing secrets,
change the password and expand the volumes. The command is safe to run
repeatedly; it skips steps that are already done.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.API, err = kubernetes.InPod(kubernetes.Directory); err != nil {
				return err
			}
			r.Name, r.Cluster, r.Out = args[0], *c, cmd.OutOrStdout()
			return r.Prepare(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.IntVar(&r.Replicas, "replicas", 3, "desired number of nodes")
	f.BoolVar(&r.CheckScale, "check-scale", true, "refuse a scale-down that would lose the quorum")
	f.StringVar(&r.Rollout.Template, "pod-template", "", "checksum of the new pod template; if it has changed, refuse to restart a pod while another is down (default: no check)")
	f.DurationVar(&r.Rollout.Timeout, "ready-timeout", 20*time.Second, "how long to wait for pods that are down before refusing a rollout")
	f.StringVar(&r.Storage, "storage", "", "size of each volume, such as 8Gi (default: no volumes)")
	f.StringVar(&r.BackupClaim, "claim", "", "PersistentVolumeClaim to create if it does not exist, as JSON (default: none)")
	f.StringVar(&r.FirstClaim, "first-claim", "", "the first pod's PersistentVolumeClaim as JSON, to create for a restore if there is no StatefulSet (default: none)")
	f.StringVar(&r.Secret.Name, "secret", "", "Secret to create or complete (default: none)")
	f.StringSliceVar(&r.Secret.Generate, "make", nil, "keys to generate in the Secret: "+helmhook.PeerSecretKey+", "+helmhook.GossipKey+" (default: none)")
	f.StringVar(&r.Secret.PasswordKey, "password-key", "", "key of the password in the Secret (default: none)")
	f.StringVar(&r.Secret.NewPassword, "new-password", "", "password to change to; use TRIVET_NEW_PASSWORD to keep it out of the process list (default: the current password, or a random one)")
	f.BoolVar(&r.Secret.KeepOldPassword, "keep-old-password", false, "keep accepting the previous password (default false)")
	f.DurationVar(&r.Secret.Timeout, "timeout", 3*time.Minute, "how long to wait for all nodes to accept a new password")
	return cmd
}

func restoreOnceCommand(c *admin.Client) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore STATEFULSET FILE | s3://bucket/key",
		Short: "Restore a backup into a new cluster, once",
		Long: `Restore a backup into a StatefulSet's cluster, like "trivet restore", and record
it in an annotation. If the annotation already names this backup, nothing
happens, so GitOps tools can run the command on every sync.`,
		Args: cobra.ExactArgs(2),
	}
	choice := addUsersFlags(cmd, "the backup")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		users, err := choice()
		if err != nil {
			return err
		}
		api, err := kubernetes.InPod(kubernetes.Directory)
		if err != nil {
			return err
		}
		r := &helmhook.Release{Name: args[0], API: api, Cluster: *c, Out: cmd.OutOrStdout()}
		return r.RestoreOnce(cmd.Context(), args[1], users)
	}
	return cmd
}

func preStopCommand(c *admin.Client) *cobra.Command {
	g := &helmhook.Guard{Outage: 15 * time.Second, Turn: 30 * time.Second, Poll: time.Second}
	cmd := &cobra.Command{
		Use:   "pre-stop STATEFULSET",
		Short: "Wait until this pod's node may stop",
		Long: `Wait until the quorum can spare this pod's node. If a rolling update has deleted
the pod, wait until all other members are up.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if g.API, err = kubernetes.InPod(kubernetes.Directory); err != nil {
				return err
			}
			g.Name, g.Cluster, g.Out = args[0], *c, cmd.OutOrStdout()
			return g.Wait(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.StringVar(&g.Pod, "name", "", "name of this pod (default: none)")
	f.DurationVar(&g.Delay, "delay", 5*time.Second, "how long to wait in any case, while the Services drop the pod")
	f.DurationVar(&g.Timeout, "max-wait", time.Hour, "how long to wait for missing members")
	return cmd
}
